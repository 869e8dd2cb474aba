"""Opens a directory of Parquet files as one dataset without losing data.

By default, PyArrow takes the columns from the first file alone, and reads the directory name
`zip=01234` as the number 1234.
"""

# mypy: disable-error-code="import"

import urllib.parse
from typing import Any, Dict, Tuple

import pyarrow as pa
import pyarrow.dataset as ds


def open_dataset(source: str) -> Tuple[Any, Dict[str, Any]]:
    """A dataset with the columns of all files and partitions, and the schema of each file."""
    schemas = {file.path: file.physical_schema
               for file in ds.dataset(source, format="parquet").get_fragments()}
    # Some writers also store the partition column in each file, where it has its true type.
    keys = pa.schema({
        name: pa.string() for path, schema in schemas.items() for folder in path.split("/")[:-1]
        if "=" in folder
        and (name := urllib.parse.unquote(folder.partition("=")[0])) not in schema.names})
    options = {"format": "parquet", "partitioning": ds.HivePartitioning(keys)}
    # The names of directories above `source` are not partitions.
    used = {name for file in ds.dataset(source, schema=keys, **options).get_fragments()
            for name in ds.get_partition_keys(file.partition_expression)}
    partitions = pa.schema([field for field in keys if field.name in used])
    try:
        schema = pa.unify_schemas([*schemas.values(), partitions], promote_options="permissive")
    except pa.ArrowException as error:
        raise ValueError(f"the files in {source} have conflicting columns: {error}") from None
    return ds.dataset(source, schema=schema, **options), schemas
