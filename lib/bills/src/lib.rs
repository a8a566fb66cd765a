//! Reads suppliers' bills from the text layer of PDF files.
