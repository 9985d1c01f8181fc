"""Checks a planned maintenance: does the cluster survive one further failure after every step?

- `plan.py`: the steps of an operator, the scenarios made of them, and the runbook with the commands of the product
- `rehearsal.py`: plays a plan with one seed, and after each step everything that may fail then
- `assessment.py`: the verdict and the numbers from all seeds, a safe order of the same steps, and the fewest steps that
  show why a plan is not safe
"""
