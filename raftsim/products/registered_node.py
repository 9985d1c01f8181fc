"""The base class for every product's node, which connects `ProductNode` to the registry."""

import os

from raftsim.agent.client_environment import reach_loopback
from raftsim.local_cluster.product_node import ProductNode
from raftsim.products.facts import Product
from raftsim.products.registry import ADDRESS_VARIABLES, PRODUCTS


class RegisteredNode(ProductNode):
    """A node whose `product` is a key in the registry."""

    @property
    def facts(self) -> Product:
        return PRODUCTS[self.product].at(self.version(self.spec.program))

    @property
    def uses_pre_vote(self) -> bool:
        return self.facts.runs_pre_vote(requested=self.spec.pre_vote)

    def client_environment(self) -> dict[str, str]:
        """Point the product's CLI at this server, and clear any variables that refer to other clusters.

        Some of those variables, such as VAULT_AGENT_ADDR, override the address and would send a trainee's repair
        commands to a real cluster. Other products' address variables are also cleared, because `raftsim why` reads all
        of them.
        """
        address_variable = PRODUCTS[self.product].address_variable
        own_prefix = address_variable.partition("_")[0] + "_"
        prefixes = (own_prefix, *ADDRESS_VARIABLES)
        cleared = {name: "" for name, value in os.environ.items() if value and name.startswith(prefixes)}
        return cleared | {address_variable: f"http://{self.plan.http_address}", **reach_loopback(os.environ)}
