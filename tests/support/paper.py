"""Reads what a printer would put on paper. Needs Poppler."""

import subprocess


def text_of(document: bytes) -> str:
    """The page size and the words of a PDF, with single spaces between them. Other documents are text already."""
    if not document.startswith(b"%PDF-"):
        return document.decode()
    commands = (["pdfinfo", "-"], ["pdftotext", "-layout", "-", "-"])
    output = b" ".join(subprocess.run(command, input=document, capture_output=True, check=True).stdout for command in commands)
    return " ".join(output.decode().split())
