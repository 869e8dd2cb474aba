# Deploys the current block list every day. Copy this file to .github/workflows in the repository
# whose top folder is this function. The runner needs `quell` and access to the admin port.
name: Update the block list
"on":
  schedule:
    - cron: "17 4 * * *"
  workflow_dispatch:
concurrency: block-list
jobs:
  deploy:
    runs-on: self-hosted
    env:
      LIST_URL: ${{ secrets.BLOCK_LIST_URL }}
      QUELL_ADMIN_URL: ${{ vars.QUELL_ADMIN_URL }}
      QUELL_ADMIN_KEY: ${{ secrets.QUELL_DEPLOY_KEY }}
      QUELL_DEPLOYER_KEY: ${{ secrets.QUELL_DEPLOYER_KEY }}
    steps:
      - uses: actions/checkout@v4
      - run: curl --fail --silent --show-error --location --output lists/addresses.csv "$LIST_URL"
      - run: quell fn deploy . --compare 5m --guard-tables
