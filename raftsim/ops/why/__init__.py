"""`raftsim why`: diagnoses a running cluster. Its first line is a `headline.py`, followed by a verdict.

For raftsim's own servers, `collect_status.py` and `reach_members.py` fetch the statuses, `status_facts.py` derives the
facts, `status_verdict.py` chooses the verdict, and `status_reasons.py` adds the details. For other products,
`product_verdict.py` chooses the verdict.
"""
