"""Write a scenario that reproduces a conclusion's cause."""

from raftsim.ops.logs.diagnosis.conclusion import Conclusion
from raftsim.ops.logs.diagnosis.wording import summary
from raftsim.ops.logs.events import clock
from raftsim.products.registry import PRODUCTS
from raftsim.scenario.language import yaml_output


def scenario(conclusion: Conclusion) -> str:
    """Return a scenario for three servers with the product's default timeouts, or "" if the cause has none."""
    cause = conclusion.cause
    if not cause.scenario:
        return ""
    cluster: dict[str, object] = {"nodes": 3, **cause.cluster}
    if facts := PRODUCTS.get(conclusion.product):
        cluster |= {"product": facts.key, "heartbeat": facts.heartbeat, "election": list(facts.election)}
    wait_for_leader = {"until": {"leader": "one"}, "as": "old", "within": "60s"}
    document = {
        "name": cause.id,
        "about": summary(conclusion),
        "cluster": cluster,
        "steps": [wait_for_leader, *yaml_output.read(cause.scenario)],
    }
    return yaml_output.write(document, [f"The incident at {clock(conclusion.start, date=True)}, on three servers."])
