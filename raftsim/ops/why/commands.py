"""Builds raftsim command lines that work whichever server or cluster the user's shell points to."""

import shlex

from raftsim.products.observation import LocalProcess


def api_command(name: str, address: str, *arguments: str) -> str:
    return f"raftsim {name} {shlex.join([f'-address={address}', *arguments])}"


def cluster_command(process: LocalProcess, *words: str) -> str:
    return shlex.join(["raftsim", "cluster", *words, *([f"-name={process.cluster}"] if process.cluster else [])])


def peer_flag(id: str, address: str) -> str:
    return f"-peer-address={address}" if id in ("", address) else f"-peer-id={id}"
