"""Define the permissions for the routes in `endpoints/nomad_stubs.py`. None is stricter than in Nomad 1.11.

Only reads are listed. A request that always fails, such as a write, gets its error before the token is checked.
"""

from collections.abc import Mapping
from typing import Final

from raftsim.http import acl_requirements as needs
from raftsim.http.acl_requirements import AccessCheck, Requirement
from raftsim.http.go_json import decode_body
from raftsim.http.params import namespace
from raftsim.http.request_response import HttpRequest
from raftsim.machine.acl_permissions import ANY_NAME, Access
from raftsim.machine.acl_policy import LIST, READ, WRITE
from raftsim.machine.base import Slices

_READ_JOB: Final = "read-job"
_LIST_VOLUMES: Final = ("list-jobs", "csi-list-volume", "csi-read-volume", "csi-mount-volume")
_READ_VOLUME: Final = (_READ_JOB, "csi-read-volume", "csi-mount-volume", "host-volume-read")
_JOB_CONTEXTS: Final = ("jobs", "evals", "allocs", "deployment")


def _namespace(*capabilities: str, unless_wildcard: bool = False) -> AccessCheck:
    """Return a check for any of `capabilities` in the request's namespace."""

    def allows(access: Access, request: HttpRequest) -> Slices[bool]:
        name = namespace(request.query)
        if unless_wildcard and name == ANY_NAME:
            return True
        return access.management or not (yield from access.capabilities("namespace", name)).isdisjoint(capabilities)

    return allows


def _node_pool(access: Access, request: HttpRequest) -> Slices[bool]:
    name = request.path.removeprefix("/v1/node/pool/").partition("/")[0]
    return access.management or READ in (yield from access.capabilities("node_pool", name))


def _plugins(access: Access, _: HttpRequest) -> Slices[bool]:
    return access.management or not (yield from access.capabilities("plugin")).isdisjoint((LIST, READ, WRITE))


def _if_csi(check: AccessCheck) -> Requirement:
    """Nomad only checks the token for a list of CSI objects."""
    return Requirement(lambda access, request: request.query.first("type") != "csi" or check(access, request))


def _search(access: Access, request: HttpRequest) -> bool | Slices[bool]:
    context = decode_body(request, "structs.SearchRequest").get("context")
    if context in _JOB_CONTEXTS:
        return _namespace(_READ_JOB, "list-jobs")(access, request)
    return context != "nodes" or access.node(READ)


_JOB_READER: Final = Requirement(_namespace(_READ_JOB))
# Paths are relative to /v1/. Nomad gives anyone the same response on the others.
_REQUIREMENTS: Final[Mapping[str, Requirement]] = {
    "jobs": Requirement(_namespace("list-jobs")),
    "job/": Requirement(_namespace(_READ_JOB, "read-job-scaling")),
    **dict.fromkeys(("jobs/statuses", "allocations", "service/", "deployments", "deployment/"), _JOB_READER),
    **dict.fromkeys(("evaluations", "evaluation/", "evaluations/count"), _JOB_READER),
    "services": Requirement(_namespace(_READ_JOB, unless_wildcard=True)),
    "scaling/policies": Requirement(_namespace("list-scaling-policies", _READ_JOB, unless_wildcard=True)),
    "scaling/policy/": Requirement(_namespace("read-scaling-policy", _READ_JOB)),
    "plugins": _if_csi(_plugins),
    "plugin/": Requirement(_plugins),
    "volumes": _if_csi(_namespace(*_LIST_VOLUMES)),
    "volume/": Requirement(_namespace(*_READ_VOLUME)),
    **dict.fromkeys(("volumes/external", "volumes/snapshot"), Requirement(_namespace(*_LIST_VOLUMES))),
    "node/pool/": Requirement(_node_pool),
    **dict.fromkeys(("nodes", "node/"), needs.NODE_READ),
    **dict.fromkeys(("acl/auth-method/", "acl/binding-rules", "acl/binding-rule/"), needs.MANAGEMENT_ONLY),
    **dict.fromkeys(("search", "search/fuzzy"), Requirement(_search)),
}


def requirement_for(path: str) -> Requirement:
    return _REQUIREMENTS.get(path.removeprefix("/v1/"), needs.ANY_TOKEN)
