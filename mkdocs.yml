# The guide as a web site; `./dev guide` builds it. The hooks take the navigation from the guide's index.
site_name: edgeswarm
docs_dir: docs/guide
site_dir: build/guide
strict: true
theme:
  name: readthedocs
  highlightjs: false # The theme would load it from another server.
extra_css:
  - guide.css
plugins:
  - search
hooks:
  - toolchains/guide/hooks.py
