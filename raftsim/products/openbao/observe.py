"""Observe an OpenBao server through the API that it shares with Vault."""

from typing import Final

from raftsim.products.openbao.facts import FACTS
from raftsim.products.openbao.find import FINDER
from raftsim.products.vault.observe import VaultObserver, vault_repairs


class OpenBaoObserver(VaultObserver):
    repairs = vault_repairs(FACTS.title, FACTS.program, FINDER.token_variable)
    standby_lists_members = True  # since 2.5


OBSERVER: Final = OpenBaoObserver()
