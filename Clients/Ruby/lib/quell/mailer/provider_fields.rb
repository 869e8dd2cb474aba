# frozen_string_literal: true

module Quell
  module Mailer
    # Reads and changes what providers' gems take from a message besides its headers and text. Such
    # a field is an attribute of the message, or a header whose value is a hash or an array.
    class ProviderFields
      SENDGRID = "SendGridActionMailer::DeliveryMethod"
      # Resend and SendGrid read `headers`.
      HEADER_HASHES = %w[headers mailgun_headers].freeze
      TEMPLATE_VALUES = %w[dynamic_template_data personalizations sections template template_model
                           mailgun_variables mailgun_template_variables
                           mailgun_recipient_variables].freeze
      NAMES = (HEADER_HASHES + TEMPLATE_VALUES).freeze

      def initialize(mail)
        @mail = mail
      end

      # The value of a field, or nil unless it is a hash or an array.
      def [](name)
        value = @mail.instance_variable_get("@#{name}") || field(name)&.unparsed_value
        value if value.is_a?(Hash) || value.is_a?(Array)
      end

      # The name and value of every header, wherever the application has put it.
      def headers
        others = NAMES.select { self[_1] }.map { field(_1) }
        plain = @mail.header.fields.reject { |one| others.any? { one.equal?(_1) } }
        pairs = plain.map { [_1.name, _1.value] } + HEADER_HASHES.flat_map { self[_1].to_a }
        pairs.map { |name, value| [name.to_s, value.to_s] }
      end

      # The names of the template fields that contain the placeholder.
      def with_placeholder
        @with_placeholder ||= TEMPLATE_VALUES.select do |name|
          (value = self[name]) && Placeholder.found_in?(value.inspect)
        end
      end

      def validate
        left = with_placeholder.find { Placeholder.found_in?(linked(self[_1], "").inspect) }
        raise Placeholder.error("in #{left}, except in hashes, arrays and strings") if left
      end

      def insert_link(url) = with_placeholder.each { store(_1, linked(self[_1], url)) }

      # The addresses in `personalizations`, if the gem can give each of them a separate copy.
      def recipients = personalizations&.addresses || []

      # The name of a field that makes SendGrid deliver to addresses that the gem cannot check.
      def unchecked_recipients
        return "personalizations" if field("personalizations")&.unparsed_value && !personalizations
        return "mail_settings" if field("mail_settings")&.value.to_s.match?(/\bbcc\b[^}]*true/)

        "X-SMTPAPI" if field("x_smtpapi")&.value.to_s.match?(/"(to|cc|bcc)"\s*:(?!\s*\[\s*\])/)
      end

      def narrow(addresses)
        entries = personalizations&.only(addresses)
        store("personalizations", entries) if entries
      end

      # Makes the provider send these headers, and none of the same name from its own fields.
      def override_headers(added)
        return if added.empty?

        HEADER_HASHES.each { store(_1, without(self[_1], added)) if self[_1] }
        entries = personalizations&.map_headers { without(_1, added) }
        store("personalizations", entries) if entries
        return unless delivers_with?(SENDGRID) # It ignores the message's ordinary headers.
        if field("headers")&.unparsed_value && !self["headers"]
          raise InvalidMessage.new("header", "`headers` must be a hash")
        end

        store("headers", self["headers"].to_h.merge(added))
      end

      private

      def field(name) = @mail.header.fields.find { named?(_1, name) }

      # A delivery looks up some 60 fields, and the length rules out most headers without a copy.
      def named?(field, name)
        field.name.size == name.size && field.name.tr("-", "_").casecmp?(name)
      end

      # Replaces the value, because all copies share the original's.
      def store(name, value)
        ivar = "@#{name}"
        return @mail.instance_variable_set(ivar, value) if @mail.instance_variable_get(ivar)

        @mail.header.fields.delete_if { named?(_1, name) }
        @mail.header[name] = value unless value.empty?
      end

      def delivers_with?(*names)
        @mail.delivery_method.class.ancestors.any? { names.include?(_1.name) }
      end

      def personalizations
        entries = self["personalizations"]
        Personalizations.read(entries) if entries && delivers_with?(SENDGRID, "Mail::TestMailer")
      end

      def without(own, added)
        own.to_h.reject { |name, _| added.keys.any? { |one| one.casecmp?(name.to_s) } }
      end

      def linked(value, url)
        case value
        when Hash then value.transform_values { linked(_1, url) }
        when Array then value.map { linked(_1, url) }
        when String then Placeholder.replace(value, url).force_encoding(value.encoding)
        else value
        end
      end
    end
  end
end
