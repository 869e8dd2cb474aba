# frozen_string_literal: true

module Quell
  module Mailer
    # Recognizes a provider's rate limit, which each gem reports in its own way.
    module Throttling
      # The gems of SES and Resend have classes for it.
      CLASS_NAME = /Throttling|TooManyRequests|RateLimit/
      # SendGrid's adapter, Mailgun's gem, and SES over SMTP.
      MESSAGE = /\A(Sendgrid delivery failed with 429|42[09] |454 Throttling)/
      # SparkPost and Mailgun use 420.
      STATUSES = %w[420 429].freeze
      # SparkPost's gem reports only these codes for the hourly and the daily limit.
      SPARKPOST_CODES = %w[2101 2102].freeze
      # What SES reports for an entry of a bulk request that it may accept later.
      SES_DEFERRALS = %w[ACCOUNT_THROTTLED ACCOUNT_DAILY_QUOTA_EXCEEDED TRANSIENT_FAILURE].freeze

      # SES has throttled recipients inside a response with status 200.
      class Deferred < StandardError; end
      # SendGrid has answered with an error, which its adapter did not raise.
      class Rejected < StandardError; end

      def self.error?(error)
        CLASS_NAME.match?(error.class.name) || MESSAGE.match?(error.message.b) || status?(error) ||
          (error.respond_to?(:service_code) && SPARKPOST_CODES.include?(error.service_code.to_s))
      end

      # Delivers a copy. By default, SendGrid's adapter raises no error if it is rejected.
      def self.deliver(method, copy)
        return method.deliver!(copy) unless sendgrid?(method)

        settings = method.settings
        method.instance_variable_set(:@settings, settings.merge(return_response: true))
        response = method.deliver!(copy)
        raise NotSent, "the provider has throttled a copy" if status?(response)

        code = response.status_code.to_i
        raise Rejected, "SendGrid has rejected a copy with status #{code}" if code >= 300

        settings[:return_response] ? response : method
      end

      # The recipients whose entries SES has throttled. Its results are in the request's order.
      def self.deferred(response, copy)
        return [] unless response.respond_to?(:bulk_email_entry_results)

        flags = response.bulk_email_entry_results.map { SES_DEFERRALS.include?(_1.status) }
        people = copy.smtp_envelope_to
        entries = [people, Array(copy.to)].find { _1.size == flags.size }
        # If the entries cannot be told apart, a second copy is better than none.
        return flags.any? ? people : [] unless entries

        # With one entry for each address in To, each entry also goes to those in Cc and Bcc.
        throttled = entries.map(&:downcase).zip(flags).to_h
        people.select { throttled.fetch(_1.downcase, flags.all?) }
      end

      def self.sendgrid?(method)
        method.class.ancestors.any? { _1.name == ProviderFields::SENDGRID }
      end

      def self.status?(result)
        %i[status_code status code].any? do |name|
          result.respond_to?(name) && STATUSES.include?(result.public_send(name).to_s)
        end
      end
      private_class_method :sendgrid?, :status?
    end
  end
end
