# frozen_string_literal: true

module Quell
  # Calls methods that a subclass may have overridden with the keywords of an earlier release.
  module Overrides
    # The keyword `fails_open`, if it is needed and every override of the method can take it.
    def self.fails_open(needed, object, name)
      needed && takes?(object.method(name), :fails_open) ? { fails_open: true } : {}
    end

    def self.takes?(method, keyword)
      kinds, names = method.parameters.then { [_1.map(&:first), _1.map(&:last)] }
      return true if names.include?(keyword)
      return false unless kinds.intersect?(%i[keyrest rest])

      method.super_method.nil? || takes?(method.super_method, keyword)
    end
    private_class_method :takes?
  end
end
