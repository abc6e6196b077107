"""Builds workbooks for the tests of imports."""

import io
import zipfile
from typing import NamedTuple

SHEET = "xl/worksheets/sheet1.xml"


class Formatted(NamedTuple):
    value: object
    number_format: str


def workbook(sheets, hidden=(), from_1904=False):
    """Returns the .xlsx file that openpyxl saves for {name: rows}."""
    import openpyxl  # The quick tests load this module, but run without openpyxl.

    book, content = openpyxl.Workbook(), io.BytesIO()
    book.remove(book.active)
    if from_1904:
        book.epoch = openpyxl.utils.datetime.CALENDAR_MAC_1904
    for name, rows in sheets.items():
        sheet = book.create_sheet(name)
        if name in hidden:
            sheet.sheet_state = "hidden"
        for row, values in enumerate(rows, 1):
            for column, value in enumerate(values, 1):
                cell = sheet.cell(row, column)
                cell.value, cell.number_format = value if isinstance(value, Formatted) else (value, "General")
    book.save(content)
    return content.getvalue()


def with_part(book, path, chunks):
    """Returns the workbook with one of its files replaced."""
    content = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(book)) as old, \
            zipfile.ZipFile(content, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as new:
        for name in old.namelist():
            with new.open(name, "w") as part:
                part.writelines(chunks if name == path else [old.read(name)])
    return content.getvalue()
