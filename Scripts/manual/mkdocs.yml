# The manual as a site, for `make manual`. hooks.py takes the navigation from Docs/README.md.
site_name: Quell
docs_dir: ../../Docs
site_dir: ../../.build/manual
use_directory_urls: false
hooks: [hooks.py]
theme:
  name: null
  custom_dir: theme
  include_search_page: true
