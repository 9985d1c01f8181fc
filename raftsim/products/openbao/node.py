"""Run an OpenBao server in a local cluster, in the same way as a Vault server."""

import os
from typing import Any, Final

from raftsim.products.openbao.facts import FACTS
from raftsim.products.openbao.find import FINDER
from raftsim.products.vault.node import Vault


class OpenBao(Vault):
    product = FACTS.key
    version_banner = FACTS.title

    def configuration(self) -> dict[str, Any]:
        """Omit `disable_mlock`, because OpenBao doesn't use mlock."""
        return {key: value for key, value in super().configuration().items() if key != "disable_mlock"}

    def client_environment(self) -> dict[str, str]:
        """Also clear Vault's variables, because `bao` falls back on them."""
        inherited = {name: "" for name in os.environ if name.startswith("VAULT_")}
        return inherited | super().client_environment() | {FINDER.token_variable: self._keys()["root_token"]}


NODE: Final = OpenBao
