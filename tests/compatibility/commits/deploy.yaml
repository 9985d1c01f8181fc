name: deploy
about: Upgrades a class and rolls it back, with the scenario keys of 0.6.0. Copy shop.py next to this file.
machine: shop.py:Shop
previous_machine: shop.py:EarlierShop
cluster: {leader: n1, snapshot: {threshold: 20, trailing: 5, adaptive: true}}
steps:
  - until: {leader: n1, converged: true}
  - deploy: n3
  - stop: n3
  - start: n3
  - run: 1s
  - deploy: n3
    version: previous
  - stop: n3
  - start: n3
  - until: {leader: one, converged: true}
