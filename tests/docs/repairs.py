"""Generate the lists of tested and untested repairs. Run `python -m tests.docs.repairs` to update the page."""

from collections import defaultdict
from collections.abc import Mapping

from raftsim.ops.logs.diagnosis.advice import printable_repairs
from raftsim.products.registry import PRODUCTS, REAL_PRODUCTS
from tests.docs.tables import REFERENCE
from tests.trials.cluster import Json
from tests.trials.repairs.cases import CASES, Case
from tests.trials.repairs.results import fingerprint, load_results

PAGE = REFERENCE / "repairs.md"
_FIRST_GENERATED_HEADING = "## Tested repairs"
_DISTRIBUTIONS = {"k3s": "k3s", "rke2": "RKE2", "kubeadm": "kubeadm"}
# The product and distribution for each title.
_TARGETS = {PRODUCTS[product].title: (product, "") for product in REAL_PRODUCTS} | {
    title: ("etcd", distribution) for distribution, title in _DISTRIBUTIONS.items()
}


def text(results: Mapping[str, Json]) -> str:
    """Return the expected text of the page, given the trials that have passed."""
    passed = _still_valid(results)
    introduction = PAGE.read_text().partition(_FIRST_GENERATED_HEADING)[0]
    destructive = _untested_destructive(passed)
    lines = [
        _FIRST_GENERATED_HEADING,
        "",
        "| Product | Cause | State of the cluster | Steps that ran |",
        "|---|---|---|---|",
        *(_tested_row(case, result) for case, result in passed.items()),
        "",
        "## Untested repairs that remove a server or discard data",
        "",
        "| Cause | Has an untested destructive step for |",
        "|---|---|",
        *(f"| `{cause}` | {', '.join(titles)} |" for cause, titles in sorted(destructive.items())),
    ]
    return introduction + "\n".join(lines) + "\n"


def _still_valid(results: Mapping[str, Json]) -> dict[Case, Json]:
    """Return the results for repairs whose commands haven't changed since the trial."""
    return {
        case: results[case.name]
        for case in sorted(CASES, key=lambda case: (case.product, case.cause))
        if results.get(case.name, {}).get("fingerprint") == fingerprint(printable_repairs(case.product)[case.cause])
    }


def _tested_row(case: Case, result: Json) -> str:
    total = len(printable_repairs(case.product)[case.cause])
    skipped = [str(number) for number in range(1, total + 1) if number not in result["steps"]]
    steps = f"All except {', '.join(skipped)}" if skipped else "All"
    state = case.state[0].upper() + case.state[1:]
    return f"| {PRODUCTS[case.product].title} {result['version']} | `{case.cause}` | {state} | {steps} |"


def _untested_destructive(passed: Mapping[Case, Json]) -> dict[str, list[str]]:
    """Return the products for each cause with an untested destructive step."""
    tested_steps = defaultdict(set)
    for case, result in passed.items():
        tested_steps[PRODUCTS[case.product].title, case.cause].update(result["steps"])

    destructive = defaultdict(list)
    for title, (product, distribution) in _TARGETS.items():
        for cause, steps in printable_repairs(product, distribution).items():
            tested = tested_steps[title, cause]
            if any(step.destructive and number not in tested for number, step in enumerate(steps, start=1)):
                destructive[cause].append(title)
    return destructive


if __name__ == "__main__":
    PAGE.write_text(text(load_results()))
