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
plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          paths: [.]
          options:
            docstring_style: null  # Docstrings are plain Markdown.
            extensions: [.ci/generated_steps.py]
            heading_level: 3
            inherited_members: true
            line_length: 88
            separate_signature: true
            show_if_no_docstring: true
            show_root_full_path: false
            show_root_heading: true
            show_signature_annotations: true
            show_source: false
            signature_crossrefs: true
