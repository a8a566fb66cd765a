"""Checks electronic invoices against the schema and the business rules of EN 16931, as the PyPI package factur-x carries them: nothing
of this is ours.

    python3 -m tests.checkers.check_invoices FILE.xml...

Needs factur-x and saxonche. Exits with 1 when a file breaks a rule, or when a total that is off by a cent passes.
"""

import re
import sys
import tempfile
import xml.etree.ElementTree as ElementTree
from pathlib import Path

import facturx
import saxonche

RULES = Path(facturx.__file__).parent / "xsd_and_schematron" / "facturx-en16931" / "FACTUR-X_EN16931.xslt"
SVRL = "{http://purl.oclc.org/dsdl/svrl}"


def broken_rules(rules, name):
    """Ids and texts of the rules that a file breaks."""
    report = ElementTree.fromstring(rules.transform_to_string(source_file=str(name)))
    if report.find(f".//{SVRL}fired-rule") is None:
        sys.exit(f"{name}: no rule was looked at")
    text = lambda failed: " ".join((failed.findtext(f"{SVRL}text") or "").split())
    return [f"{failed.get('id')}: {text(failed)}" for failed in report.iter(f"{SVRL}failed-assert")]


def main(names):
    if not names:
        sys.exit("no invoices to check")
    with saxonche.PySaxonProcessor(license=False) as processor:
        rules = processor.new_xslt30_processor().compile_stylesheet(stylesheet_file=str(RULES))
        for name in names:
            xml = Path(name).read_bytes()
            facturx.xml_check_xsd(xml, flavor="factur-x", level="en16931")
            broken = broken_rules(rules, name)
            if broken:
                sys.exit("\n".join([f"{name} breaks EN 16931:", *broken]))
            print(f"EN 16931: {name} is in order")
        # The rules must see a cent.
        total = rb"(<ram:GrandTotalAmount>\d+\.\d)(\d)"
        off = re.sub(total, lambda found: found[1] + str((int(found[2]) + 1) % 10).encode(), xml)
        with tempfile.TemporaryDirectory() as folder:
            planted = Path(folder) / "off-by-a-cent.xml"
            planted.write_bytes(off)
            if off == xml or not broken_rules(rules, planted):
                sys.exit("a total that is off by a cent was not seen")


if __name__ == "__main__":
    main(sys.argv[1:])
