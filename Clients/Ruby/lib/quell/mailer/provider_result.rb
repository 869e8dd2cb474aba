# frozen_string_literal: true

module Quell
  module Mailer
    # What a delivery method has stored on a copy, such as the provider's message ID.
    class ProviderResult
      # SES uses ses-message-id, Postmark X-PM-Message-Id, and Mailgun and Resend Message-ID.
      ID_HEADER = /message[-_]?id\z/i
      # These attributes hold the message's content, which in a copy has one recipient's link.
      CONTENT = [*Mail::Message.new.instance_variables,
                 *ProviderFields::NAMES.map { :"@#{_1}" }].freeze

      # Create it before the delivery method gets the copy.
      def initialize(copy)
        @copy = copy
        @attributes_before = attributes
        @ids_before = ids
      end

      def message_id
        name = new_ids.keys.min_by { _1.casecmp?("Message-ID") ? 1 : 0 }
        name.nil? || name.casecmp?("Message-ID") ? @copy.message_id : new_ids[name]
      end

      def copy_attributes_to(mail)
        attributes.each do |name, value|
          mail.instance_variable_set(name, value) unless value.equal?(@attributes_before[name])
        end
      end

      def copy_ids_to(mail)
        new_ids.each do |name, value|
          mail.header.fields.delete_if { _1.name.casecmp?(name) }
          mail.header[name] = value
        end
      end

      private

      def attributes
        (@copy.instance_variables - CONTENT).to_h { [_1, @copy.instance_variable_get(_1)] }
      end

      def ids
        @copy.header.fields.select { ID_HEADER.match?(_1.name) }.to_h { [_1.name, _1.value] }
      end

      def new_ids = ids.reject { |name, value| @ids_before[name] == value }
    end
  end
end
