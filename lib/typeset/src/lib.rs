//! Business letters as PDF, in any script.
