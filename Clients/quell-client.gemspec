# frozen_string_literal: true

# Bundler looks for a gem only one folder deep in a git repository, so `bundle add --git` needs this
# file. The gem itself is in Ruby/.
Gem::Specification.load(File.join(__dir__, "Ruby/quell-client.gemspec")).dup.tap do |spec|
  spec.files = spec.files.map { |path| "Ruby/#{path}" }
  spec.require_paths = ["Ruby/lib"]
end
