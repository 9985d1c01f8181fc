"""Show mkdocstrings the clusters' methods that are generated from the fault catalog or are aliases."""

import inspect

import griffe

from raftsim.base.signatures import signature_of
from raftsim.scenario import Cluster
from raftsim.testing import RaftsimCluster, VirtualCluster


class GeneratedSteps(griffe.Extension):
    """Adds the signatures and docstrings that static analysis can't find."""

    def on_package(self, *, pkg: griffe.Module, **_: object) -> None:
        for cls in (Cluster, RaftsimCluster, VirtualCluster):
            cluster = pkg[f"{cls.__module__.partition('.')[2]}.{cls.__name__}"]
            for name, method in inspect.getmembers(cls, inspect.isfunction):
                if name not in cluster.all_members or cluster[name].is_attribute:
                    parameters = griffe.Parameters(*map(_parameter, signature_of(method).parameters.values()))
                    docstring = griffe.Docstring(method.__doc__ or "")
                    cluster.set_member(name, griffe.Function(name, parameters=parameters, docstring=docstring))


def _parameter(parameter: inspect.Parameter) -> griffe.Parameter:
    return griffe.Parameter(
        parameter.name,
        kind=griffe.ParameterKind[parameter.kind.name.lower()],
        annotation=None if parameter.annotation is parameter.empty else parameter.annotation,
        default=None if parameter.default is parameter.empty else repr(parameter.default),
    )
