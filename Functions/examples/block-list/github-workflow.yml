# Builds the current block list every day, and deploys that one file to staging and to production.
# Copy this file to .github/workflows in the repository whose top folder is this function. The
# runner needs `quell` and access to the admin ports.
name: Update the block list
"on":
  schedule:
    - cron: "17 4 * * *"
  workflow_dispatch:
concurrency: block-list
jobs:
  deploy:
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - run: curl --fail --silent --show-error --location --output lists/addresses.csv "$LIST_URL"
        env:
          LIST_URL: ${{ secrets.BLOCK_LIST_URL }}
      - run: quell fn test . && quell fn build .
      # Add --var NAME=VALUE to each deploy for a variable that differs between the clusters.
      - run: quell fn deploy .build/*.qfn
        env:
          QUELL_ADMIN_URL: ${{ vars.STAGING_QUELL_ADMIN_URL }}
          QUELL_ADMIN_KEY: ${{ secrets.STAGING_QUELL_DEPLOY_KEY }}
          QUELL_DEPLOYER_KEY: ${{ secrets.STAGING_QUELL_DEPLOYER_KEY }}
      - run: quell fn deploy .build/*.qfn --compare 5m
        env:
          QUELL_ADMIN_URL: ${{ vars.QUELL_ADMIN_URL }}
          QUELL_ADMIN_KEY: ${{ secrets.QUELL_DEPLOY_KEY }}
          QUELL_DEPLOYER_KEY: ${{ secrets.QUELL_DEPLOYER_KEY }}
