"""Makes a cluster appear to lose writes."""

from raftsim.scenario.model.variable_requests import ReadVariable


def repeat_first_read(monkeypatch, target_class):
    """Make every read return the first read's response."""
    submit = target_class.submit
    reads = []

    def submit_stale(target, name, request):
        ticket = submit(target, name, request)
        if not isinstance(request, ReadVariable):
            return ticket
        reads.append(ticket)
        return next((read for read in reads if read.outcome and read.outcome.kind == "ok"), ticket)

    monkeypatch.setattr(target_class, "submit", submit_stale)
