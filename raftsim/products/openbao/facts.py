"""OpenBao's documented behavior and operator commands. Where the documentation has no timings, Vault's apply."""

from dataclasses import replace
from typing import Final

from raftsim.products.facts import OlderReleases
from raftsim.products.vault import facts as vault

FACTS: Final = replace(
    vault.vault_product("OpenBao", "bao"),
    article="an",
    download_url="https://openbao.org/downloads/",
    fork_of=vault.FACTS.key,
    older=(OlderReleases(release=(2, 1), facts={"pre_vote": False}),),  # 2.0 uses a Raft library without pre-vote
)
