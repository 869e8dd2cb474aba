# frozen_string_literal: true

Gem::Specification.new do |spec|
  spec.name = "quell-client"
  spec.version = "0.10.0"
  spec.summary = "Client for the Quell opt-out service, with an Action Mailer integration"
  spec.authors = ["The Quell authors"]
  spec.license = "Apache-2.0"
  spec.required_ruby_version = ">= 3.1"
  spec.files = Dir.glob(["lib/**/*.rb", "sig/*.rbs", "README.md"], base: __dir__)
end
