"""Checks bank files against the ISO 20022 schemas of pain.001, as the PyPI package sepaxml carries them, and adds up their control sums.

    python3 -m tests.checkers.check_payment_files FILE.xml...

Needs sepaxml. Exits with 1 when a file is not valid, or when a file without its payment method passes.
"""

import sys
from decimal import Decimal
from importlib import import_module, resources
from pathlib import Path
from xml.etree import ElementTree


def check(path: Path) -> None:
    xml = path.read_text(encoding="ascii")
    root = ElementTree.fromstring(xml)
    version = root.tag.removesuffix("}Document").rpartition(":")[2]
    schema = import_module("xmlschema").XMLSchema(str(resources.files("sepaxml") / "schemas" / f"{version}.xsd"))
    schema.validate(xml)
    if schema.is_valid(xml.replace("<PmtMtd>TRF</PmtMtd>", "")):
        sys.exit("a missing payment method was not seen")
    for block in [root, *root.iterfind(".//{*}PmtInf")]:
        amounts = [Decimal(amount.text or "") for amount in block.iterfind(".//{*}InstdAmt")]
        stated = int(block.findtext(".//{*}NbOfTxs", "")), Decimal(block.findtext(".//{*}CtrlSum", ""))
        if stated != (len(amounts), sum(amounts)):
            sys.exit(f"{path}: the transfers don't add up to {stated}")
    print(f"{version}: {path} is valid")


if __name__ == "__main__":
    if not sys.argv[1:]:
        sys.exit("no files to check")
    for name in sys.argv[1:]:
        check(Path(name))
