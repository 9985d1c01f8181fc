site_name: raftsim
site_description: A Raft cluster you can break on purpose
site_dir: build/site
strict: true
validation:
  anchors: warn
  unrecognized_links: warn
hooks:
  - .ci/mkdocs_hooks.py
theme:
  name: readthedocs
  highlightjs: false  # It would be loaded from a CDN.
markdown_extensions:
  - pymdownx.superfences
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}  # the same anchors as on GitHub
