"""Finds the keys of responses that openapi.json does not describe."""

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from raftsim.http.endpoints import openapi

Schema = Mapping[str, Any]

DOCUMENT: Final[Schema] = json.loads(openapi._document())


def undescribed(method: str, target: str, status: int, body: Any) -> list[str]:
    """The places of these keys in a JSON response, such as `Servers.Voter`."""
    paths, path = DOCUMENT["paths"], target.partition("?")[0]
    operations = paths.get(path) or next((paths[known] for known in paths if _fits(known, path)), {})
    operation = operations.get("put" if method == "POST" and "post" not in operations else method.lower(), {})
    response = _resolved(operation.get("responses", {}).get(str(status), {}))
    schemas = [content["schema"] for content in response.get("content", {}).values()]
    return sorted(set(_unknown(schemas, body, "")))


def _fits(known: str, path: str) -> bool:
    if known.startswith("/v1/operator/raft/"):  # of these paths, as in Nomad, only the beginning counts
        return path.startswith(known)
    return re.fullmatch(re.sub(r"\{\w+\}", ".+", known), path) is not None


def _unknown(schemas: list[Schema], value: Any, place: str) -> Iterator[str]:
    """`schemas` describe `value` together."""
    parts = [part for schema in schemas for part in _parts(schema)]
    if isinstance(value, list):
        for item in value:
            yield from _unknown([part["items"] for part in parts if "items" in part], item, place)
    elif isinstance(value, dict):
        others = [part["additionalProperties"] for part in parts if "additionalProperties" in part]
        for key, item in value.items():
            known = [part["properties"][key] for part in parts if key in part.get("properties", {})] or others
            if known:
                yield from _unknown(known, item, f"{place}.{key}")
            else:
                yield f"{place}.{key}"


def _parts(schema: Schema) -> Iterator[Schema]:
    schema = _resolved(schema)
    yield schema
    for part in (*schema.get("allOf", ()), *schema.get("anyOf", ())):
        yield from _parts(part)


def _resolved(schema: Schema) -> Schema:
    """The target of a reference."""
    if "$ref" not in schema:
        return schema
    target: Any = DOCUMENT
    for key in schema["$ref"].removeprefix("#/").split("/"):
        target = target[key]
    return _resolved(target)
