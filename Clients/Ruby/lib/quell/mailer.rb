# frozen_string_literal: true

require "active_support/lazy_load_hooks"
require "mail"
require_relative "client"
%w[copies delivery hooks job personalizations placeholder plan progress provider_fields
   provider_result settings].each do |name|
  require_relative "mailer/#{name}"
end

module Quell
  # Checks each message just before the application's own delivery method gets it.
  module Mailer
    class << self
      attr_reader :settings

      # Turns the integration on. The options are those of Settings.
      def configure(**options)
        @settings = Settings.new(**options)
      end

      def deliver(mail, method)
        return Delivery.new(mail, method, settings).run unless settings.mode == :observe

        observe(mail)
        method.deliver!(mail)
      end

      private

      def observe(mail)
        raise Unavailable, "the nodes have just timed out" if settings.client.stalled?

        plan = Plan.new(mail, settings)
        settings.client.observe(plan.recipients, plan.observation, settings.fail_open_after)
      rescue StandardError => e
        settings.warn("did not observe a message: #{e.message}")
      end
    end

    Mail::Message.prepend(MessageHook)
    ActiveSupport.on_load(:action_mailer) { prepend MailerHook }
    ActiveSupport.on_load(:active_job) { prepend Job }
  end
end
