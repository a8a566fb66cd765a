//! No code: the manifest gives every package of the workspace the same features of its dependencies.
