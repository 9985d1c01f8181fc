"""Recognize OpenBao's saved output. Vault's reader parses it, and only the command line tells them apart."""

from typing import Final

from raftsim.products.openbao.facts import FACTS
from raftsim.products.output_reader import OutputReader


class OpenBaoReader(OutputReader):
    facts = FACTS


READER: Final = OpenBaoReader()
