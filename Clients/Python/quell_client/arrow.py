"""Filters Arrow data by the compact batch check. Spark, DuckDB and Parquet use this module.

A column of strings already holds its addresses in one buffer, and the response is one byte per
row. So a batch of plain addresses is checked without creating a Python object per row. Attribute
columns and `explain` need the slower JSON check.
"""

# mypy: disable-error-code="import"

import collections
import functools
import os
import ssl
import time
import uuid
from pathlib import Path
from typing import Any, Callable, Dict, Iterator, List, NamedTuple, Optional, Sequence, Tuple, Union

import pyarrow as pa
import pyarrow.compute as pc

from .addresses import BATCH_ADDRESSES, BATCH_BYTES, is_sendable, mailbox
from .answers import Answer
from .attributes import Attributes, Pairs, pairs
from .client import Question, nodes_and_key
from .columns import AttributeColumns, columns_by_attribute, row_attributes
from .compact import ALLOW, INVALID, LATER, REASONS, UNKNOWN, code_of
from .errors import QuellError
from .nodes import Failure
from .threads import Client

DECISION_COLUMN, REASON_COLUMN = "quell_decision", "quell_reason"
RULE_COLUMNS = ["quell_rule", "quell_rule_reason"]
# Each indexed by the byte that a node returns.
DECISION_WORDS = [{UNKNOWN: "unknown", ALLOW: "allow", LATER: "later"}.get(code, "deny")
                  for code in range(256)]
REASON_WORDS = [REASONS.get(code) for code in range(256)]
# Between two attempts to get an answer.
PAUSE_SECONDS = 0.25


@functools.lru_cache(maxsize=8)
def shared_client(nodes: Tuple[str, ...], key: str, authority: Optional[str]) -> Client:
    """One client per process, so that a Spark worker keeps its connections between tasks."""
    tls = ssl.create_default_context(cadata=authority) if authority else None
    return Client(nodes, key, tls=tls)


class Checked(NamedTuple):
    """The result for some rows."""

    codes: bytes
    # Why some codes are `UNKNOWN`.
    cause: str
    # One for each row, after a JSON check; otherwise empty.
    answers: Sequence[Answer] = ()


def rule_words(answer: Answer) -> str:
    """Such as `rule consent: no_double_opt_in`, as `quell check` prints it."""
    return f"rule {answer.rule}" + (f": {answer.rule_reason}" if answer.rule_reason else "")


class Audience:
    """The check for one mailing. It can be pickled and sent to other machines, with the API key.

    - `stream`, `topic`, `message`, `tag`, `attributes`, `preview`: as in `Client.check`. Where a
      frequency cap would count the mail, the check raises unless `message` or `preview` is given.
    - `nodes`, `key`, `ca_file`: by default `QUELL_NODES`, `QUELL_KEY` and `QUELL_CA_FILE`
    - `wait`: seconds for which rows that are `unknown` are checked again
    - `drop_later`: leaves out rows that a function postponed, instead of raising `QuellError`
    - `attribute_columns`: the columns with each row's attributes; a list, or a mapping by attribute
    - `explain`: also reports the rule that denied or postponed a row, and its reason
    """

    def __init__(
            self, *, stream: str, topic: str = "*", message: Optional[str] = None,
            tag: Optional[str] = None, nodes: Optional[Sequence[str]] = None,
            key: Optional[str] = None, ca_file: Optional[str] = None, wait: float = 10.0,
            drop_later: bool = False, attributes: Optional[Attributes] = None,
            preview: Optional[bool] = None, attribute_columns: Optional[AttributeColumns] = None,
            explain: bool = False) -> None:
        self._question = Question(stream, topic, message, tag, pairs(attributes), bool(preview),
                                  refuse_caps=preview is None and not message)
        self.attribute_columns = columns_by_attribute(attribute_columns, self._question.attributes)
        self.explains = explain
        self._nodes, self._key = nodes_and_key(nodes, key)
        ca_file = ca_file or os.environ.get("QUELL_CA_FILE")
        self._authority = None
        if ca_file:
            self._authority = Path(ca_file).read_bytes().decode("ascii", "ignore")
        self._wait, self._drop_later = wait, drop_later
        self._has_given_up = self._has_rows = self._has_address = False

    @property
    def is_all_invalid(self) -> bool:
        """Whether rows have been checked, and none of them had a valid address."""
        return self._has_rows and not self._has_address

    @property
    def added_columns(self) -> List[str]:
        """The names of the arrays that `decisions` returns."""
        return [DECISION_COLUMN, REASON_COLUMN, *(RULE_COLUMNS if self.explains else [])]

    def attribute_indices(self, names: List[str]) -> List[int]:
        """The positions of the attribute columns among these columns."""
        return [column_index(names, column) for column in self.attribute_columns.values()]

    def require_attributes(self, schema: Any) -> Any:
        """Returns the schema, or raises before any row is read if it lacks an attribute column."""
        self.attribute_indices(schema.names)
        return schema

    def mask(self, addresses: Any, *attributes: Any) -> Any:
        """A boolean array that is true for each allowed address. Raises for undecided ones.

        Here and below, `attributes` has an array for each of `attribute_columns`.
        """
        codes = as_array(self.decided(addresses, *attributes))
        return pc.equal(codes, pa.scalar(ALLOW, pa.uint8()))

    def decided(self, addresses: Any, *attributes: Any) -> bytes:
        """A node's byte for each address. Raises `QuellError` for undecided ones."""
        return b"".join(part.codes for part in self._decided(addresses, attributes))

    def decisions(self, addresses: Any, *attributes: Any) -> Tuple[Any, ...]:
        """For each address `allow`, `deny`, `later` or `unknown`, and the reason of a `deny`.

        With `explain`, the rule and its reason follow.
        """
        parts = list(self._checked(addresses, attributes))
        codes = as_array(b"".join(part.codes for part in parts))
        found = pa.array(DECISION_WORDS).take(codes), pa.array(REASON_WORDS).take(codes)
        if not self.explains:
            return found
        answers = [answer for part in parts for answer in part.answers]
        return (*found, pa.array([answer.rule for answer in answers], pa.string()),
                pa.array([answer.rule_reason for answer in answers], pa.string()))

    def allowed(self, batch: Any, column: Union[str, int]) -> Any:
        """The rows of a record batch whose address is allowed."""
        return filtered(batch, self.mask(batch.column(column), *self._attributes(batch)))

    def with_decisions(self, batch: Any, column: Union[str, int]) -> Any:
        """All rows of a record batch, with `added_columns` after their own."""
        added = self.decisions(batch.column(column), *self._attributes(batch))
        return pa.RecordBatch.from_arrays(
            [*batch.columns, *added], schema=widened(batch.schema, self.added_columns))

    def _attributes(self, batch: Any) -> List[Any]:
        return [batch.column(index) for index in self.attribute_indices(batch.schema.names)]

    def _decided(self, addresses: Any, attributes: Sequence[Any]) -> Iterator[Checked]:
        start = 0
        for part in self._checked(addresses, attributes):
            codes = part.codes
            if UNKNOWN in codes:
                raise QuellError(Failure(
                    f"Quell cannot decide about {codes.count(UNKNOWN)} rows now: {part.cause}"))
            if LATER in codes and not self._drop_later:
                row = codes.index(LATER)
                first = part.answers[row] if part.answers else self._preview(addresses, start + row)
                raise QuellError(Failure(
                    f"a check function postponed {codes.count(LATER)} rows, or failed"
                    + (f" ({rule_words(first)})" if first.rule else "") + "; use "
                    "`with_decisions` to keep such rows, or `drop_later=True` to leave them out"))
            start += len(codes)
            yield part

    def _preview(self, addresses: Any, row: int) -> Answer:
        """Asks about one row again, because a compact response does not name the rule."""
        _, line = next(request_bodies(addresses.slice(row, 1)))
        return self._check_rows(self._question._replace(preview=True), line, [], ()).answers[0]

    def _checked(self, addresses: Any, attributes: Sequence[Any]) -> Iterator[Checked]:
        names, start = list(self.attribute_columns), 0
        if len(attributes) != len(names):
            raise TypeError(f"pass the address and then the attribute columns {names}")
        for count, lines in request_bodies(addresses):
            each = row_attributes(
                names, [one.slice(start, count) for one in attributes], self._question.attributes)
            start += count
            # During an outage, only the first batch waits; otherwise a long job would never end.
            end = time.monotonic() + (0 if self._has_given_up else self._wait)
            found = self._complete(Checked(bytes(count), ""), lines, each)
            while UNKNOWN in found.codes and time.monotonic() < end:
                time.sleep(PAUSE_SECONDS)
                found = self._complete(found, lines, each)
            self._has_given_up = UNKNOWN in found.codes
            if found.codes.count(INVALID) < count:
                self._has_address = True
            self._has_rows = True
            yield found

    def _complete(self, before: Checked, lines: bytes, each: List[Pairs]) -> Checked:
        """Asks about the rows that are still unknown."""
        if each or self.explains:
            return self._check_rows(self._question, lines, each, before.answers)
        return Checked(*self._client()._check_lines(self._question, lines, before.codes))

    def _check_rows(self, question: Question, lines: bytes, each: List[Pairs],
                    before: Sequence[Answer]) -> Checked:
        addresses = lines.decode(errors="surrogateescape").split("\n")[:-1]
        rows = [row for row in range(len(addresses)) if not before or before[row].is_unknown]
        newer = dict(zip(rows, self._client()._check_rows(
            question, [addresses[row] for row in rows], each and [each[row] for row in rows])))
        answers = [newer[row] if row in newer else before[row] for row in range(len(addresses))]
        cause = next((answer.reason for answer in answers if answer.is_unknown), "")
        return Checked(bytes(map(code_of, answers)), cause, answers)

    def _client(self) -> Client:
        return shared_client(self._nodes, self._key, self._authority)


def allowed(data: Any, column: str, **options: Any) -> Any:
    """The rows whose address in `column` is allowed, with all columns; `options` as for `Audience`.

    A table or record batch is returned as such. A dataset or any Arrow stream is returned as a
    `RecordBatchReader`, which checks the rows as they are read. Raises `ValueError` after the last
    row if no row had a valid address.
    """
    audience = Audience(**options)
    return mapped(data, column, audience.allowed, audience.require_attributes, audience)


def with_decisions(data: Any, column: str, **options: Any) -> Any:
    """As `allowed`, but keeps all rows and adds `quell_decision` and `quell_reason`.

    With `explain=True`, it also adds `quell_rule` and `quell_rule_reason`.
    """
    audience = Audience(**options)
    return mapped(
        data, column, audience.with_decisions,
        lambda schema: widened(audience.require_attributes(schema), audience.added_columns))


def filter_parquet(
        source: Union[str, "os.PathLike[str]"], destination: Union[str, "os.PathLike[str]"],
        column: str, **options: Any) -> Dict[str, int]:
    """Writes the allowed rows of a Parquet file or directory to one local Parquet file.

    The file appears only when it is complete. Returns the number of rows under `allow` and under
    each reason for leaving rows out; with `explain=True`, such as `rule consent: no_opt_in`.
    """
    import pyarrow.parquet

    from .parquet import open_dataset
    audience, counts = Audience(**options), collections.Counter[str]()

    def counted(batch: Any, index: int) -> Any:
        parts = list(audience._decided(batch.column(index), audience._attributes(batch)))
        codes = as_array(b"".join(part.codes for part in parts))
        if audience.explains:
            counts.update(rule_words(answer) if answer.rule else outcome(code)
                          for part in parts for code, answer in zip(part.codes, part.answers))
        else:
            for row in pc.value_counts(codes).to_pylist():
                counts[outcome(row["values"])] += row["counts"]
        return filtered(batch, pc.equal(codes, ALLOW))

    def outcome(code: int) -> str:
        return REASON_WORDS[code] or DECISION_WORDS[code]
    rows, schemas = open_dataset(os.fspath(source))
    for wanted in (column, *audience.attribute_columns.values()):
        name = rows.schema.names[column_index(rows.schema.names, wanted)]
        lacking = [path for path, schema in schemas.items() if name not in schema.names]
        if 0 < len(lacking) < len(schemas):
            raise ValueError(f"{lacking[0]} has no column `{name}`")
    reader = mapped(rows, column, counted, audience.require_attributes, audience)
    # The leading dot hides it from programs that read the directory meanwhile.
    partial = Path(destination).with_name(f".{uuid.uuid4().hex}.partial")
    try:
        with pyarrow.parquet.ParquetWriter(partial, reader.schema) as writer:
            for batch in reader:
                writer.write_batch(batch)
        os.replace(partial, destination)
    finally:
        partial.unlink(missing_ok=True)
    return {"allow": 0, **counts}


def mapped(data: Any, column: str, change: Callable[[Any, int], Any],
           change_schema: Callable[[Any], Any], audience: Optional[Audience] = None) -> Any:
    """Applies a function to each record batch of any kind of Arrow data.

    `audience` must have seen a valid address by the end, unless there are no rows.
    """
    if isinstance(data, (pa.RecordBatch, pa.Table, pa.RecordBatchReader)):
        source = data
    elif hasattr(data, "scanner"):
        source = data.scanner().to_reader()
    elif hasattr(data, "__arrow_c_stream__"):
        source = pa.RecordBatchReader.from_stream(data)
    else:
        raise TypeError("`data` must be an Arrow table, record batch, dataset or stream")
    index = column_index(source.schema.names, column)
    require_text(source.schema.field(index).type)
    schema = change_schema(source.schema)

    def changed(batches: Any) -> Iterator[Any]:
        for batch in batches:
            yield change(batch, index)
        if audience and audience.is_all_invalid:
            raise no_address(column)
    if isinstance(source, pa.RecordBatch):
        return list(changed([source]))[0]
    if isinstance(source, pa.Table):
        return pa.Table.from_batches(changed(source.to_batches()), schema)
    return pa.RecordBatchReader.from_batches(schema, changed(source))


def no_address(column: str) -> ValueError:
    """The error for a wrong column, which would otherwise yield an empty audience."""
    return ValueError(f"the column `{column}` contains no valid email address")


def filtered(batch: Any, mask: Any) -> Any:
    """`batch.filter`, which PyArrow lacks for the view types in which Polars stores strings."""
    plain = pa.schema(map(without_views, batch.schema))
    if plain == batch.schema:
        return batch.filter(mask)
    return batch.cast(plain).filter(mask).cast(batch.schema)


def without_views(field: Any) -> Any:
    """A field with ordinary strings in place of views, at any depth."""
    kind = field.type
    inner = [without_views(kind.field(index)) for index in range(kind.num_fields)]
    if pa.types.is_string_view(kind):
        kind = pa.large_string()
    elif pa.types.is_binary_view(kind):
        kind = pa.large_binary()
    elif pa.types.is_struct(kind):
        kind = pa.struct(inner)
    elif pa.types.is_large_list(kind):
        kind = pa.large_list(*inner)
    elif pa.types.is_list(kind) or pa.types.is_fixed_size_list(kind):
        kind = pa.list_(*inner, getattr(kind, "list_size", -1))
    return field.with_type(kind)


def column_index(names: List[str], column: str) -> int:
    """The position of a column. As in SQL, case matters only where it tells two columns apart."""
    found = [index for index, name in enumerate(names) if name == column] or [
        index for index, name in enumerate(names) if name.lower() == column.lower()]
    if len(found) != 1:
        raise ValueError(f"{len(found)} columns are named `{column}`; the columns are {names}")
    return found[0]


def require_new_columns(
        names: List[str], added: Sequence[str] = (DECISION_COLUMN, REASON_COLUMN)) -> None:
    """Refuses data with the decisions of an earlier check, which could be mistaken for new ones."""
    if set(added) & {name.lower() for name in names}:
        raise ValueError(f"drop the columns `{'` and `'.join(added)}` first")


def widened(schema: Any, added: Sequence[str] = (DECISION_COLUMN, REASON_COLUMN)) -> Any:
    """A schema with the columns that `with_decisions` adds."""
    require_new_columns(schema.names, added)
    for name in added:
        schema = schema.append(pa.field(name, pa.string()))
    return schema


def require_text(kind: Any) -> None:
    """Refuses a column of numbers, which would otherwise yield an empty audience."""
    values = kind.value_type if pa.types.is_dictionary(kind) else kind
    if values not in (pa.string(), pa.large_string(), pa.string_view(), pa.binary(),
                      pa.large_binary(), pa.binary_view(), pa.null()):
        raise TypeError(f"the address column must contain strings, not {kind}")


def as_array(codes: bytes) -> Any:
    """The bytes of a response as an array, without a copy."""
    return pa.Array.from_buffers(pa.uint8(), len(codes), [None, pa.py_buffer(codes)])


def request_bodies(addresses: Any) -> Iterator[Tuple[int, bytes]]:
    """The number of lines and the body of each request; exactly one line for each row."""
    require_text(addresses.type)
    if pa.types.is_dictionary(addresses.type):
        # PyArrow cannot decode a dictionary of views.
        addresses = addresses.cast(pa.dictionary(addresses.type.index_type, pa.large_binary()))
    for start in range(0, len(addresses), BATCH_ADDRESSES):
        part = addresses.slice(start, BATCH_ADDRESSES)
        if isinstance(part, pa.ChunkedArray):
            part = part.combine_chunks()
        if pa.types.is_dictionary(part.type):
            part = part.dictionary_decode()
        part = part.cast(pa.binary()).fill_null(b"")
        rows = pa.ListArray.from_arrays(pa.array([0, len(part)], pa.int32()), part)
        lines = pc.binary_join(rows, b"\n")[0].as_py() + b"\n"
        has_names = b"<" in lines or b"(" in lines
        # A line break inside a value would give each later row the answer for another.
        if len(lines) <= BATCH_BYTES and not has_names and lines.count(b"\n") == len(part):
            yield len(part), lines
        else:
            yield from cleaned_bodies(part.to_pylist())


def cleaned_bodies(values: List[bytes]) -> Iterator[Tuple[int, bytes]]:
    """The same for values with display names or line breaks, or of unusual length."""
    lines: List[bytes] = []
    size = 0
    for value in values:
        address = mailbox(value.decode(errors="surrogateescape")).strip(" \t\r\n")
        # An empty line is an invalid address.
        line = address.encode() + b"\n" if is_sendable(address) and "\n" not in address else b"\n"
        if size + len(line) > BATCH_BYTES:
            yield len(lines), b"".join(lines)
            lines, size = [], 0
        lines.append(line)
        size += len(line)
    yield len(lines), b"".join(lines)
