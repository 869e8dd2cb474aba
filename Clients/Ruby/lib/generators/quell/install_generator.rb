# frozen_string_literal: true

require "rails/generators"

module Quell
  # `bin/rails generate quell:install NewsMailer` writes the initializer.
  class InstallGenerator < Rails::Generators::Base
    desc "Writes config/initializers/quell.rb. Name every mailer or action that sends marketing " \
         "mail. The application's other actions are listed as transactional."
    argument :marketing, type: :array, default: [], banner: "MAILER[#ACTION] ..."

    def self.exit_on_failure? = true

    # A misspelled name would leave a newsletter transactional, which opt-outs do not stop.
    def check_names
      known = mailers.flat_map { |one| [one.name, *one.action_methods.map { "#{one}##{_1}" }] }
      unknown = marketing - known
      return if marketing.any? && unknown.empty?

      problem = unknown.any? ? "Cannot find #{unknown.join(', ')}. " : ""
      raise Thor::Error,
            "#{problem}Name the mailers or actions that send marketing mail, out of:\n  " \
            "#{known.join("\n  ")}"
    end

    def create_initializer
      create_file "config/initializers/quell.rb", <<~RUBY
        ENV["QUELL_NODES"] ||= "http://127.0.0.1:8100" # Several URLs are separated by spaces.
        # The fake needs no node, and knows no opt-outs. In development, set QUELL_FAKE=1 to use it.
        use_fake = Rails.env.test? || (Rails.env.development? && ENV["QUELL_FAKE"] == "1")
        Quell::Mailer.configure(
          mode: :enforce, # :observe only counts what Quell would drop.
          mailers: {
            #{streams.map { |name, stream| "#{name.inspect} => #{stream.inspect}" }.join(",\n    ")}
          },
          unclassified: :refuse, # For all other mail: :refuse, :skip or a stream
          fail_open_streams: ["transactional"], # Sent unchecked while Quell is down
          client: (Quell::Fake.new.client if use_fake)
        )
      RUBY
    end

    def report
      streams.each { |name, stream| say_status stream, name }
      say "Recipients who unsubscribe still get the transactional mail."
    end

    private

    def mailers
      @mailers ||= begin
        Rails.application.eager_load!
        ActionMailer::Base.descendants.select(&:name).sort_by(&:name)
      end
    end

    # Lists actions instead of their class, so that a later newsletter is refused until it is added.
    def streams
      others = mailers.flat_map do |mailer|
        own = mailer.action_methods.to_a - mailer.superclass.action_methods.to_a
        own.sort.reject { marketing?(mailer, _1) }.map { "#{mailer}##{_1}" }
      end
      marketing.index_with("marketing").merge(others.index_with("transactional"))
    end

    def marketing?(mailer, action)
      mailer.ancestors.any? { marketing.intersect?([_1.name, "#{_1}##{action}"]) }
    end
  end
end
