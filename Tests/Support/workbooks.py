"""Builds ZIP archives and Excel workbooks."""

import io
import zipfile
from collections.abc import Mapping

RELATIONS = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
MAIN = "http://schemas.openxmlformats.org/spreadsheetml/2006/main"
# Styles 1 and 2 are dates. Style 3 has the letters of a date only in quotes; 4 has leading zeros.
STYLES = (
    '<styleSheet><numFmts><numFmt numFmtId="164" formatCode="dd\\.mm\\.yyyy\\ hh:mm"/>'
    '<numFmt numFmtId="165" formatCode="0 &quot;days&quot;"/>'
    '<numFmt numFmtId="166" formatCode="00000"/></numFmts>'
    '<cellStyleXfs><xf numFmtId="0"/></cellStyleXfs><cellXfs><xf numFmtId="0"/><xf numFmtId="14"/>'
    '<xf numFmtId="164"/><xf numFmtId="165"/><xf numFmtId="166"/></cellXfs></styleSheet>')


def archive(files: Mapping[str, str | bytes], method: int = zipfile.ZIP_DEFLATED) -> bytes:
    """A zip archive of these files."""
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", method) as out:
        for name, content in files.items():
            out.writestr(name, content)
    return packed.getvalue()


def workbook(sheets: Mapping[str, str], strings: str = "", properties: str = "") -> bytes:
    """A workbook from the XML of each sheet's rows."""
    def relations(*targets: tuple[str, str]) -> str:
        return "<Relationships>" + "".join(
            f'<Relationship Id="r{n}" Type="{RELATIONS}/{kind}" Target="{target}"/>'
            for n, (kind, target) in enumerate(targets)) + "</Relationships>"
    tabs = "".join(f'<x:sheet name="{name}" r:id="r{n}"/>' for n, name in enumerate(sheets))
    return archive({
        "_rels/.rels": relations(("officeDocument", "xl/workbook.xml")),
        "xl/workbook.xml": f'<x:workbook xmlns:x="{MAIN}" xmlns:r="{RELATIONS}">'
                           f"<x:workbookPr {properties}/><x:sheets>{tabs}</x:sheets></x:workbook>",
        # The files are numbered against the order of the tabs.
        "xl/_rels/workbook.xml.rels": relations(
            *[("worksheet", f"worksheets/sheet{9 - n}.xml") for n in range(len(sheets))],
            ("sharedStrings", "/xl/sharedStrings.xml"), ("styles", "styles.xml")),
        "xl/sharedStrings.xml": f"<sst>{strings}</sst>",
        "xl/styles.xml": STYLES,
        **{f"xl/worksheets/sheet{9 - n}.xml": f"<worksheet><sheetData>{xml}</sheetData></worksheet>"
           for n, xml in enumerate(sheets.values())}})


def row(*cells: str, attributes: str = "") -> str:
    """A row; a cell that is not XML already becomes an inline string."""
    return f"<row {attributes}>" + "".join(
        cell if cell.startswith("<") else f'<c t="inlineStr"><is><t>{cell}</t></is></c>'
        for cell in cells) + "</row>"
