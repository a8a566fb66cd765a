"""Scripts that use the real programs as people do. Each fails when one of its checks does."""
