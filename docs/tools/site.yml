# Zensical's configuration. prepare_site.py adds the navigation.
site_name: Parley
site_url: https://parleychat.github.io/parley/ # for the sitemap and the 404 page; other links are relative
copyright: <a href="https://github.com/parleychat/parley">Parley on GitHub</a>, under the Apache 2.0 licence
extra_css: [site.css]
theme:
  custom_dir: theme
  font: false # the reader's own fonts, so that no page loads anything from another host
  features: [navigation.tabs, navigation.sections, navigation.footer, content.code.copy]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, toggle: {icon: lucide/sun, name: Switch to dark mode}}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, toggle: {icon: lucide/moon, name: Switch to light mode}}
markdown_extensions:
  - tables
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # the same anchors as GitHub's
